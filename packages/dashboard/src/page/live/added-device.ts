/** The device that was just added. Its password is nowhere else, so a reload or a sign-out discards it. */
import { effect, type Signal, signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { me } from '../session.ts';

interface AddedDevice {
  readonly clientId: string;
  /** The mount point of its tenant; empty without one. */
  readonly mountPoint: string;
  /** Its password and program, for the top of its page. */
  readonly instructions: ComponentChildren;
}

export const addedDevice: Signal<AddedDevice | null> = signal(null);

effect(() => {
  if (me.value === null) addedDevice.value = null;
});
