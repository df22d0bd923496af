// Drives paho.golang (MQTT 5.0). clients.test.ts describes the input and output.
package main

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"sync"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func subscribe(client *autopaho.ConnectionManager) {
	filters := []paho.SubscribeOptions{{Topic: "down", QoS: 2}}
	must(client.Subscribe(context.Background(), &paho.Subscribe{Subscriptions: filters}))
	fmt.Println("ready")
}

func main() {
	config := autopaho.ClientConfig{
		ServerUrls:  []*url.URL{must(url.Parse(os.Args[1]))},
		WillMessage: &paho.WillMessage{Topic: "will", Payload: []byte("gone"), QoS: 1},
		OnConnectionUp: func(client *autopaho.ConnectionManager, _ *paho.Connack) {
			go subscribe(client)
		},
	}
	config.OnPublishReceived = append(config.OnPublishReceived, func(got paho.PublishReceived) (bool, error) {
		fmt.Println("message", got.Packet.QoS, string(got.Packet.Payload))
		return true, nil
	})
	client := must(autopaho.NewConnection(context.Background(), config))
	for {
		var qos byte
		var count int
		if _, err := fmt.Scan(&qos, &count); err != nil {
			return
		}
		// Publish blocks until it is acknowledged, so a burst needs goroutines.
		var pending sync.WaitGroup
		slots := make(chan bool, 2000)
		for i := range count {
			pending.Add(1)
			slots <- true
			go func() {
				message := &paho.Publish{Topic: "up", QoS: qos, Payload: fmt.Append(nil, i)}
				must(client.Publish(context.Background(), message))
				<-slots
				pending.Done()
			}()
		}
		pending.Wait()
		fmt.Println("published")
	}
}
