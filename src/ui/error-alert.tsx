/** Shows an error message, or nothing if it is empty. */
export function ErrorAlert({ text }: { text: string }) {
  return text === '' ? null : (
    <p role="alert" class="trouble">
      {text}
    </p>
  );
}
