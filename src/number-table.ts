/**
 * A hash table for high-churn entries with increasing integer keys, such as a connection's streams
 * or a session's cached responses. It replaces Map to reduce garbage collection; see src/bag.ts.
 *
 * It uses open addressing with linear probing. A key's home slot is the key modulo the capacity, so
 * consecutive keys rarely collide.
 *
 * Invariants: the capacity is a power of two, and at least half of the slots are free.
 */

const PLACES_MIN = 4;

/** A table with more slots than this shrinks when it becomes empty. */
const PLACES_KEPT = 256;

/** Marks a free slot. */
const FREE = -1;

/** A map with non-negative integer keys. */
export class NumberTable<T> {
  #numbers: number[] = new Array(PLACES_MIN).fill(FREE);
  #elements: (T | undefined)[] = new Array(PLACES_MIN).fill(undefined);
  #size = 0;
  /** An upper bound on any element's distance from its home slot. */
  #wayMax = 0;

  get size(): number {
    return this.#size;
  }

  get(number: number): T | undefined {
    return this.#elements[this.#placeOf(number)];
  }

  has(number: number): boolean {
    return this.#numbers[this.#placeOf(number)] === number;
  }

  set(number: number, element: T): void {
    let place = this.#placeOf(number);
    if (this.#numbers[place] === FREE) {
      this.#size += 1;
      if (2 * this.#size > this.#numbers.length) {
        this.#grow();
        place = this.#placeOf(number);
      }
    }
    this.#lay(place, number, element);
  }

  /** Removes a key. Returns true if it was present. */
  delete(number: number): boolean {
    const numbers = this.#numbers;
    const free = this.#placeOf(number);
    if (numbers[free] === FREE) return false;
    this.#size -= 1;
    if (this.#size === 0 && numbers.length > PLACES_KEPT) this.clear();
    else this.#free(free);
    if (this.#size === 0) this.#wayMax = 0;
    return true;
  }

  clear(): void {
    this.#numbers = new Array(PLACES_MIN).fill(FREE);
    this.#elements = new Array(PLACES_MIN).fill(undefined);
    this.#size = 0;
    this.#wayMax = 0;
  }

  /** Returns a copy of the keys, in unspecified order. */
  keys(): number[] {
    return this.#numbers.filter((number) => number !== FREE);
  }

  /** Returns a copy of the values, in unspecified order. */
  values(): T[] {
    return this.keys().map((number) => this.get(number)!);
  }

  /** Returns the slot that holds a key, or the free slot where it would be inserted. */
  #placeOf(number: number): number {
    const numbers = this.#numbers;
    const mask = numbers.length - 1;
    let place = number & mask;
    while (numbers[place] !== number && numbers[place] !== FREE) place = (place + 1) & mask;
    return place;
  }

  #lay(place: number, number: number, element: T | undefined): void {
    this.#numbers[place] = number;
    this.#elements[place] = element;
    this.#wayMax = Math.max(this.#wayMax, (place - number) & (this.#numbers.length - 1));
  }

  /** Frees a slot by backward-shift deletion: elements that probed past it move back. */
  #free(from: number): void {
    const numbers = this.#numbers;
    const elements = this.#elements;
    const mask = numbers.length - 1;
    let free = from;
    for (let place = (free + 1) & mask; numbers[place] !== FREE; place = (place + 1) & mask) {
      const distance = (place - free) & mask;
      if (distance > this.#wayMax) break;
      if (((place - numbers[place]!) & mask) < distance) continue;
      numbers[free] = numbers[place]!;
      elements[free] = elements[place];
      free = place;
    }
    numbers[free] = FREE;
    elements[free] = undefined;
  }

  #grow(): void {
    const numbers = this.#numbers;
    const elements = this.#elements;
    this.#numbers = new Array(2 * numbers.length).fill(FREE);
    this.#elements = new Array(2 * numbers.length).fill(undefined);
    this.#wayMax = 0;
    for (let from = 0; from < numbers.length; from += 1) {
      const number = numbers[from]!;
      if (number !== FREE) this.#lay(this.#placeOf(number), number, elements[from]);
    }
  }
}
