import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { deviceHosts, devicePrograms } from './device-programs.ts';

const page =
  '# A\n## C\nBuild it.\n```c\ntrust(); // TLS\nmqtts://broker.example:8883 sensor-7\n```\n';
const settings = {
  host: 'sensor-7.lan',
  port: '1',
  hasTls: true,
  name: 'pump-8883',
  password: 'secret',
};

test('each value is filled in once, and a plain listener drops the lines for TLS', () => {
  for (const text of [page, page.replaceAll('\n', '\r\n')]) {
    const [{ language, code }] = devicePrograms(text, settings);
    deepEqual([language, code], ['C', 'trust(); // TLS\nmqtts://sensor-7.lan:1 pump-8883\n']);
    const [plain] = devicePrograms(text, { ...settings, hasTls: false });
    equal(plain.code, 'mqtt://sensor-7.lan:1 pump-8883\n');
  }
});

test('a text that would change the program gives no program', () => {
  for (const text of ['', 'a"b', "a'", 'a\\', 'a/#', 'a\n', '$&'])
    for (const key of ['host', 'name', 'port'])
      deepEqual(devicePrograms(page, { ...settings, [key]: text }), []);
});

test('the first host is one that a device can reach, and that the certificate has', () => {
  const lan = 'DNS:pi, DNS:localhost, IP Address:127.0.0.1, IP Address:192.0.2.1, DNS:192.0.2.1';
  deepEqual(deviceHosts('0.0.0.0', '127.0.0.1', lan), [
    '192.0.2.1',
    'pi',
    'localhost',
    '127.0.0.1',
  ]);
  for (const [bound, browsed, certified, first] of [
    ['[::]', 'pi', lan, 'pi'],
    ['127.0.0.1', 'pi', lan, '127.0.0.1'],
    ['0.0.0.0', 'proxy.example', 'DNS:mqtt.example', 'mqtt.example'],
    ['0.0.0.0', 'a.example', 'DNS:*.example', 'a.example'],
    ['192.0.2.2', 'localhost', '', '192.0.2.2'],
  ])
    equal(deviceHosts(bound, browsed, certified)[0], first);
});

test('a program has the password, or no login at all', () => {
  const text = '# A\n## C\n```c\nlogin("secret"); // login\nrun();\n```\n';
  const codeWith = (password: string | null) =>
    devicePrograms(text, { ...settings, password })[0].code;
  equal(codeWith('x8883x'), 'login("x8883x"); // login\nrun();\n');
  equal(codeWith(null), 'run();\n');
});
