import { equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { bytes, count, counted, duration, latency, rate, reading } from './units.ts';

/** Replaces non-breaking spaces with ordinary ones. */
const plain = (text: string): string => text.replaceAll('\u00a0', ' ');

suite('units', () => {
  test('counts and rates', () => {
    equal(count(1_240.4), '1,240');
    equal(count(1_244_000), '1.24M');
    equal(rate(0), '0');
    equal(rate(0.25), '0.3');
    equal(rate(9.96), '10');
    equal(counted(1, 'client'), '1 client');
    equal(counted(2, 'entry', 'entries'), '2 entries');
  });

  test('readings lose binary noise, but no digit of a counter or a timestamp', () => {
    equal(reading(0.1 + 0.2), '0.3');
    equal(reading(1_798_266_948_621), '1,798,266,948,621');
    equal(reading(-1_798_266_948.621), '-1,798,266,948.621');
    equal(reading(3.4028235e38), '3.4028235e+38');
    equal(reading(-7e-40), '-7e-40');
    equal(reading(0), '0');
  });

  test('bytes go over to the next unit where they would round up to it', () => {
    equal(plain(bytes(0)), '0 B');
    equal(plain(bytes(999)), '999 B');
    equal(plain(bytes(1_000)), '1.0 kB');
    equal(plain(bytes(999_600)), '1.0 MB');
    equal(plain(bytes(123_456_789)), '123 MB');
    equal(plain(bytes(5e15)), '5000 TB');
  });

  test('times, short and long', () => {
    equal(plain(latency(0.354)), '0.35 ms');
    equal(plain(latency(0.999)), '1.0 ms');
    equal(plain(latency(12.2)), '12 ms');
    equal(plain(latency(999.9)), '1.0 s');
    equal(plain(duration(0.4)), '0 s');
    equal(plain(duration(59)), '59 s');
    equal(plain(duration(60)), '1 min');
    equal(plain(duration(93_600)), '1 d 2 h');
  });
});
