/** Keeps the keyboard focus when a pressed button is replaced by another element. */

import { useLayoutEffect, useRef } from 'preact/hooks';

/**
 * Focuses the current element when `isOpen` changes, if that has removed the focused one.
 *
 * @returns the `ref` for the element to focus in either state
 */
export function useFocus(isOpen: boolean): (element: HTMLElement | null) => void {
  const place = useRef<HTMLElement | null>(null);
  const before = useRef(isOpen);
  useLayoutEffect(() => {
    const isLost = document.activeElement === document.body;
    if (before.current !== isOpen && isLost) place.current?.focus();
    before.current = isOpen;
  }, [isOpen]);
  return (element) => {
    // The old element's ref may be cleared after the new element's is set.
    if (element !== null) place.current = element;
  };
}
