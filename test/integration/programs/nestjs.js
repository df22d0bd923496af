// NestJS's transport for MQTT: requests, events and a connection that breaks. Decorators by hand.
import 'reflect-metadata';
import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClientProxyFactory,
  Ctx,
  EventPattern,
  MessagePattern,
  MqttRecordBuilder,
  Payload,
  Transport,
} from '@nestjs/microservices';
import { lastValueFrom, of, toArray } from 'rxjs';

const heard = Promise.withResolvers();

class Answers {
  sum(numbers) {
    return numbers.reduce((total, number) => total + number, 0);
  }
  count() {
    return of(1, 2, 3);
  }
  fail() {
    throw new Error('no way');
  }
  language(_, context) {
    const { properties, qos } = context.getPacket();
    return [context.getTopic(), qos, properties.userProperties.language];
  }
  created(user, context) {
    console.log('event', context.getTopic(), user.name);
    heard.resolve();
  }
}

function decorate(name, decorator) {
  decorator(Answers.prototype, name, Object.getOwnPropertyDescriptor(Answers.prototype, name));
  Payload()(Answers.prototype, name, 0);
  Ctx()(Answers.prototype, name, 1);
}
decorate('sum', MessagePattern('sum', { qos: 2 }));
decorate('count', MessagePattern({ do: 'count' }));
decorate('fail', MessagePattern('fail'));
decorate('language', MessagePattern('devices/+/language'));
decorate('created', EventPattern('$share/workers/created/#'));
Controller()(Answers);
class App {}
Module({ controllers: [Answers] })(App);

const options = { url: process.env.MQTT_URL, protocolVersion: 5, reconnectPeriod: 50 };
const server = await NestFactory.createMicroservice(App, {
  transport: Transport.MQTT,
  options: { ...options, subscribeOptions: { qos: 1 }, gracefulShutdown: true },
  logger: { log() {}, error: said => console.log('logged', said.message ?? said) },
});
await server.listen();
const client = ClientProxyFactory.create({ transport: Transport.MQTT, options });
client.status.subscribe(status => console.log('client', status));
await client.connect();

async function ask(pattern, data) {
  const answer = lastValueFrom(client.send(pattern, data).pipe(toArray()));
  const said = await answer.catch(error => error.message);
  console.log(JSON.stringify(pattern), JSON.stringify(said));
}
// what the server subscribed to before is in place when this one is
await server.unwrap().subscribeAsync('ready');
await ask('sum', [1, 2, 3]);
await ask({ do: 'count' }, '');
await ask('fail', '');
const userProperties = { language: 'en' };
const record = new MqttRecordBuilder('').setQoS(1).setProperties({ userProperties }).build();
await ask('devices/lamp/language', record);
await lastValueFrom(client.emit('created/user', { name: 'Ada' }), { defaultValue: undefined });
await heard.promise;
const again = new Promise(resolve => client.unwrap().once('connect', resolve));
client.unwrap().stream.destroy();
await again;
await ask('sum', [4, 5]);
await client.close();
await server.close();
console.log('closed');
