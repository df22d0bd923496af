// Drives paho.mqtt.golang (MQTT 3.1.1). clients.test.ts describes the input and output.
package main

import (
	"fmt"
	"os"

	mqtt "github.com/eclipse/paho.mqtt.golang"
)

func wait(token mqtt.Token) {
	if token.Wait(); token.Error() != nil {
		panic(token.Error())
	}
}

func main() {
	options := mqtt.NewClientOptions().AddBroker(os.Args[1]).SetWill("will", "gone", 1, false)
	options.SetOnConnectHandler(func(client mqtt.Client) {
		wait(client.Subscribe("down", 2, func(_ mqtt.Client, message mqtt.Message) {
			fmt.Println("message", message.Qos(), string(message.Payload()))
		}))
		fmt.Println("ready")
	})
	client := mqtt.NewClient(options)
	wait(client.Connect())
	for {
		var qos byte
		var count int
		if _, err := fmt.Scan(&qos, &count); err != nil {
			return
		}
		tokens := make([]mqtt.Token, count)
		for i := range tokens {
			tokens[i] = client.Publish("up", qos, false, fmt.Sprint(i))
		}
		for _, token := range tokens {
			wait(token)
		}
		fmt.Println("published")
	}
}
