/** Delays a value until the user has stopped typing. */
import { systemClock } from '@godwit/runtime';
import { useEffect, useState } from 'preact/hooks';

const typingMs = 200;

export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = systemClock.after(typingMs, () => setSettled(text));
    return () => timer.cancel();
  }, [text]);
  return settled;
}
