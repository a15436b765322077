/** The error that fails a run when the cluster violates a property. */

/** A violation of a checked property. */
export class Violation extends Error {
  override readonly name = 'Violation';
  /** The property's name, which is the same for all its violations. */
  readonly property: string;

  constructor(property: string, detail: string) {
    super(`${property}: ${detail}`);
    this.property = property;
  }
}

/** Throws a Violation unless the property holds. */
export function must(isHeld: boolean, property: string, detail: () => string): asserts isHeld {
  if (!isHeld) throw new Violation(property, detail());
}
