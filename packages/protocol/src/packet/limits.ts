/** Limits of encoded values. They are separate constants so that bundlers can inline them. */

/** The largest Remaining Length and the largest variable byte integer. */
export const remainingLengthMax = 268_435_455;
/** The largest packet: with a fixed header of five bytes. */
export const packetBytesMax = 268_435_460;
/** Memory that packets are written into. */
export const writerBytes = 1_024;
/** Memory that grew beyond this is not kept for the next packet. */
export const writerBytesMax = 65_536;
