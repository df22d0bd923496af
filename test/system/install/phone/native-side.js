/**
 * The native side of React Native, for Hermes's command line. Timers and sockets are served by the
 * test: requests are printed, and answers come as calls of `fromHost`. Hermes 0.12 is the last release
 * with that command line, so this file has its syntax, and adds what later releases have built in.
 */
(global => {
  const ask = (...request) => global.print(`@${JSON.stringify(request)}`);
  const microtasks = [];
  const timers = new Map();
  let [lastTimer, nowMs] = [0, 0];

  Object.assign(global, {
    RN$Bridgeless: true,
    RN$registerCallableModule() {},
    RN$handleException: error => ask('failed', String(error.stack || error)),
    nativePerformanceNow: () => nowMs,
    nativeLoggingHook: text => ask('log', text),
    setImmediate: call => microtasks.push(call),
    setTimeout(call, delayMs) {
      timers.set(++lastTimer, call);
      ask('timer', lastTimer, delayMs);
      return lastTimer;
    },
    clearTimeout: id => timers.delete(id),
    fromHost(timeMs, type, event) {
      nowMs = timeMs;
      try {
        if (type === 'start') global.eval(event);
        else if (type !== 'timer') global.__rctDeviceEventEmitter.emit(type, event);
        else if (timers.has(event)) timers.get(event)();
        while (microtasks.length > 0) microtasks.shift()();
      } catch (error) {
        ask('failed', String(error.stack || error));
      }
    },
  });

  const modules = {
    AppState: { getConstants: () => ({ initialAppState: 'active' }), getCurrentAppState() {} },
    NativeMicrotasksCxx: { queueMicrotask: call => void microtasks.push(call) },
    NativeReactNativeFeatureFlagsCxx: new Proxy({}, { get: () => () => false }),
    WebSocketModule: {
      connect: (url, protocols, _options, id) => ask('connect', id, url, protocols),
      sendBinary: (base64, id) => ask('send', id, base64),
      close: (_code, _reason, id) => ask('close', id),
    },
  };
  const silentModule = new Proxy({}, { get: () => () => ({}) });
  const isRequired = name =>
    /^(ExceptionsManager|PlatformConstants|SourceCode|DeviceInfo)$/.test(name);
  global.nativeModuleProxy = new Proxy(modules, {
    get: (_, name) => modules[name] || (isRequired(name) ? silentModule : null),
  });

  global.HermesInternal.enablePromiseRejectionTracker({
    allRejections: true,
    onUnhandled: (_, error) => ask('failed', String(error.stack || error)),
  });

  // The Hermes of React Native 0.86 has these built-ins.
  const settled = one =>
    Promise.resolve(one).then(
      value => ({ status: 'fulfilled', value }),
      reason => ({ status: 'rejected', reason }),
    );
  Promise.allSettled = all => Promise.all(Array.from(all, settled));
  Symbol.asyncIterator = Symbol('Symbol.asyncIterator');
  Object.defineProperty(Array.prototype, 'at', {
    value(index) {
      return this[index < 0 ? this.length + index : index];
    },
  });
  const encode = text =>
    Uint8Array.from(global.unescape(encodeURIComponent(text)), one => one.charCodeAt(0));
  global.TextEncoder = function TextEncoder() {
    this.encode = encode;
    this.encodeInto = (text, into) => {
      into.set(encode(text));
      return { written: encode(text).length };
    };
  };
})(globalThis);
