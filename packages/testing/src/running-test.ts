/** The test that a broker is for: closes the broker with it, and shows the recording if it failed. */

/** The context that `node:test` or vitest hands to a test, as far as it is needed. */
export interface RunningTest {
  /** `after` and `passed` come from `node:test`. */
  after?(call: () => Promise<void>): void;
  readonly passed?: boolean;
  /** `onTestFinished` and `onTestFailed` come from vitest. */
  onTestFinished?(call: () => Promise<void>): void;
  onTestFailed?(call: () => void): void;
}

/** @throws TypeError if `test` is not a test context */
export function followTest(test: RunningTest, show: () => void, close: () => Promise<void>): void {
  if (test.onTestFinished !== undefined) {
    test.onTestFailed?.(show);
    test.onTestFinished(close);
  } else if (test.after !== undefined) {
    test.after(async () => {
      if (test.passed === false) show();
      await close();
    });
  } else throw new TypeError('test: expected the context that node:test or vitest gives to a test');
}
