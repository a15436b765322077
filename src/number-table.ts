/**
 * What comes and goes often, by a number that counts up: streams of a connection, answers that a
 * session remembers. In place of a Map, since the collector is spared: src/bag.ts says why.
 *
 * An open table: an element lies at the place of its number, or behind it where that is taken,
 * which it hardly ever is as long as numbers follow each other.
 *
 * Invariants: the count of places is a power of two, and half of them are free at least.
 */

const PLACES_MIN = 4;

/** More are given back when nothing is left. */
const PLACES_KEPT = 256;

/** No number: the place is free. */
const FREE = -1;

/** Elements by whole numbers from 0 on. */
export class NumberTable<T> {
  #numbers: number[] = new Array(PLACES_MIN).fill(FREE);
  #elements: (T | undefined)[] = new Array(PLACES_MIN).fill(undefined);
  #size = 0;
  /** No element lies further behind the place of its number. */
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

  /** Returns whether it was there. */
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

  /** All numbers as they are now, in no order. */
  keys(): number[] {
    return this.#numbers.filter((number) => number !== FREE);
  }

  /** All elements as they are now, in no order. */
  values(): T[] {
    return this.keys().map((number) => this.get(number)!);
  }

  /** Where a number lies, or would. */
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

  /** Frees a place. What lies behind may have had to go past it: it moves up, and so on. */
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
