export { dedicateThread, nativeMissing } from './load-sockets.ts';
export { attachSocket, type DetachedSocket, detachSocket, socketPair } from './move-socket.ts';
export { type ListenNativeOptions, listenNative } from './native-listener.ts';
