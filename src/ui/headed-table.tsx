/** A table with column headers, which scrolls horizontally on a narrow page. */

import type { ComponentChildren } from 'preact';

/** Renders the table. @param children the rows */
export function HeadedTable(shown: {
  readonly heads: readonly string[];
  readonly children: ComponentChildren;
}) {
  return (
    <div class="wide">
      <table>
        <thead>
          <tr>
            {shown.heads.map((head) => (
              <th key={head} scope="col">
                {head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{shown.children}</tbody>
      </table>
    </div>
  );
}
