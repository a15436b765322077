/** Adds the methods of maps that Node.js has, and browsers of the lab's target, ES2023, lack. */

for (const prototype of [Map.prototype, WeakMap.prototype] as Map<unknown, unknown>[]) {
  prototype.getOrInsertComputed ??= function (this: typeof prototype, key, create) {
    if (!this.has(key)) this.set(key, create(key));
    return this.get(key);
  };
  prototype.getOrInsert ??= function (this: typeof prototype, key, value) {
    return this.getOrInsertComputed(key, () => value);
  };
}
