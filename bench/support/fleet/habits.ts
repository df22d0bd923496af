/** The ways in which a fleet sends its messages. No device waits for an acknowledgement. */

export interface Turn {
  /** The number of the sending device. Take it modulo the size of the fleet. */
  readonly device: number;
  /** The message is retained and has QoS 0. Any other message is a reading with QoS 1. */
  readonly isState?: boolean;
}

/** Says who sends the fleet's message with this number, and how. */
export type Habit = (number: number, deviceCount: number) => Turn;

const gatewayCount = 20;

/** Of 16 messages, four each are one device's values, single readings, states, and from gateways. */
function mix(number: number, deviceCount: number): Turn {
  const [group, part] = [number >> 4, (number >> 2) % 4];
  const count = part === 0 ? group : 4 * group + (number % 4);
  if (part === 3) return { device: count % gatewayCount };
  const third = Math.floor((deviceCount - gatewayCount) / 3);
  return { device: gatewayCount + part * third + (count % third), isState: part === 2 };
}

export const habits: Readonly<Record<string, Habit>> = {
  'one reading': number => ({ device: number }),
  '20 gateways': number => ({ device: number % gatewayCount }),
  'four values in a row': number => ({ device: number >> 2 }),
  'retained states': number => ({ device: number, isState: true }),
  'readings and states': number => ({ device: number, isState: number % 4 === 0 }),
  mix,
};
