/** Versions of MQTT by the number that stands in CONNECT. */
export const protocolNames = { 3: '3.1', 4: '3.1.1', 5: '5.0' } as const;
