/** The device that was just added. Its password is nowhere else, so a reload or a sign-out discards it. */
import { effect, type Signal, signal } from '@preact/signals';
import type { DeviceSettings } from '../format/device-programs.ts';
import { me } from '../session.ts';

export interface AddedDevice extends DeviceSettings {
  /** The mount point of its tenant; empty without one. */
  readonly mountPoint: string;
  /** The root certificate in PEM, if the broker has it. */
  readonly authority: string | undefined;
}

export const addedDevice: Signal<AddedDevice | null> = signal(null);

effect(() => {
  if (me.value === null) addedDevice.value = null;
});
