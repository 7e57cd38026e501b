// An operator for the Queues of examples/process_operator, with timers and bugs chosen by flags.
// It needs only the standard library, and listens on no port.
package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"time"
)

type object = map[string]any

const (
	queues  = "/apis/example.com/v1/queues"
	maps    = "/api/v1/namespaces/default/configmaps"
	secrets = "/api/v1/namespaces/default/secrets"
	leases  = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
)

var (
	retry    = flag.Duration("retry", time.Second, "the delay after a failed request")
	resync   = flag.Duration("resync", 10*time.Hour, "the period of resyncs")
	later    = flag.Duration("later", 0, "create a second ConfigMap when the Queue is this old")
	minutely = flag.Bool("minutely", false, "create a ConfigMap each minute")
	stamp    = flag.Bool("stamp", false, "write the time in each reconcile")
	lifetime = flag.Duration("lifetime", 0, "keep a certificate that lasts this long")
	renew    = flag.Duration("renew", 0, "renew it at a resync this long before it expires")
	elect    = flag.Bool("elect", false, "use leader election")
	stubborn = flag.Bool("stubborn", false, "keep working after the lease is lost")
	child    = flag.Bool("child", false, "run a child process, with a timeout, in each reconcile")
	server   string
)

func call(method, path string, body any) (int, object) {
	data, _ := json.Marshal(body)
	if body == nil {
		data = nil
	}
	request, _ := http.NewRequest(method, server+path, bytes.NewReader(data))
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 503, nil
	}
	defer response.Body.Close()
	var answer object
	json.NewDecoder(response.Body).Decode(&answer)
	return response.StatusCode, answer
}

func field(value any, path ...string) any {
	for _, name := range path {
		inner, _ := value.(object)
		value = inner[name]
	}
	return value
}

func put(queue any, collection, name string, data any) bool {
	owner := object{"apiVersion": "example.com/v1", "kind": "Queue"}
	owner["name"], owner["uid"] = field(queue, "metadata", "name"), field(queue, "metadata", "uid")
	body := object{"metadata": object{"name": name, "ownerReferences": []any{owner}}, "data": data}
	code, _ := call("POST", collection, body)
	if code == 409 {
		code, _ = call("PUT", collection+"/"+name, body)
	}
	return code < 300
}

var expires time.Time

func certificate() []byte {
	expires = time.Now().Add(*lifetime)
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: expires}
	der, _ := x509.CreateCertificate(rand.Reader, template, template, public, private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// reconcile returns the time until the next one.
func reconcile(queue any) time.Duration {
	now, next := time.Now(), *resync
	if *child {
		sleep := exec.Command("sleep", "0.2")
		sleep.Start()
		timeout := time.AfterFunc(5*time.Second, func() { os.Exit(3) })
		sleep.Wait()
		timeout.Stop()
	}
	data := object{"size": fmt.Sprint(field(queue, "spec", "size"))}
	if *stamp {
		data["seen"] = now.Format(time.RFC3339Nano)
	}
	ok := put(queue, maps, "first", data)
	if *later > 0 {
		created, _ := time.Parse(time.RFC3339, field(queue, "metadata", "creationTimestamp").(string))
		if next = created.Add(*later).Sub(now); next <= 0 {
			ok, next = put(queue, maps, "second", nil) && ok, *resync
		}
	}
	if *minutely {
		ok = put(queue, maps, fmt.Sprint("report-", now.Unix()/60), nil) && ok
		next = now.Truncate(time.Minute).Add(time.Minute).Sub(now)
	}
	if *lifetime > 0 && expires.Sub(now) < *renew {
		ok = put(queue, secrets, "tls", object{"tls.crt": certificate()}) && ok
	}
	if !ok {
		return *retry
	}
	return next
}

// lead closes `won` once this process holds the Lease, and exits if it cannot renew it.
func lead(won chan bool) {
	identity := fmt.Sprint(os.Getpid())
	var version any
	var changed, failing time.Time
	for leads := false; ; time.Sleep(2 * time.Second) {
		body := object{"metadata": object{"name": "leader"}}
		body["spec"] = object{"holderIdentity": identity, "leaseDurationSeconds": 15,
			"renewTime": time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")}
		code, lease := call("GET", leases+"/leader", nil)
		if found := field(lease, "metadata", "resourceVersion"); found != version {
			version, changed = found, time.Now()
		}
		isFree := field(lease, "spec", "holderIdentity") == identity || time.Since(changed) > 15*time.Second
		if code == 404 {
			code, _ = call("POST", leases, body)
		} else if code == 200 && isFree {
			body["metadata"] = lease["metadata"]
			code, _ = call("PUT", leases+"/leader", body)
		} else {
			code = 409
		}
		if code < 300 {
			if failing = (time.Time{}); !leads {
				leads = true
				close(won)
			}
		} else if failing.IsZero() {
			failing = time.Now()
		} else if leads && !*stubborn && time.Since(failing) >= 10*time.Second {
			os.Exit(1)
		}
	}
}

func main() {
	flag.Parse()
	config, _ := os.ReadFile(os.Getenv("KUBECONFIG"))
	server = string(regexp.MustCompile(`http://[^"]+`).Find(config))
	if won := make(chan bool); *elect {
		go lead(won)
		<-won
	}
	changed := make(chan bool)
	watching := false
	for {
		code, list := call("GET", queues, nil)
		if code != 200 {
			time.Sleep(time.Second)
			continue
		}
		next := *resync
		for _, queue := range list["items"].([]any) {
			next = min(next, reconcile(queue))
		}
		if !watching { // a resync keeps the open watch
			watching = true
			go func() {
				call("GET", fmt.Sprint(queues, "?watch=true&resourceVersion=", field(list, "metadata", "resourceVersion")), nil)
				changed <- true
			}()
		}
		select {
		case <-changed:
			watching = false
		case <-time.After(next):
		}
	}
}
