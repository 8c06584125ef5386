package traffic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	slowDuration = 2 * time.Second // of a slow request; one starts every second
	loadMargin   = 2 * time.Second // of load before and after an event
)

// Load describes the clients. They alternate between a GET on a new connection and a POST on a
// persistent one, and never repeat a request or try another address.
type Load struct {
	Rate     int           // requests per second; must be even
	Timeout  time.Duration // of a request
	CacheDNS time.Duration // between lookups of the proxies; if one fails, the old addresses remain
}

// Result describes the requests during an event.
type Result struct {
	Sent     int
	Failures []error
}

// Measure sends requests while an event happens to target. It returns an error if an acknowledged
// write is lost, or a write is repeated.
func (s *Shop) Measure(e Event, target string, load Load) (Result, error) {
	c := newClients(s, load)
	defer c.persistent.CloseIdleConnections()
	if err := c.resolve(); err != nil {
		return Result{}, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		repeat(ctx, load.CacheDNS, func() { _ = c.resolve() }) // see CacheDNS
	})
	wg.Go(func() {
		repeat(ctx, time.Second/time.Duration(load.Rate), func() {
			s.requests++
			n := s.requests
			wg.Go(func() { c.send(n) })
		})
	})
	time.Sleep(loadMargin)
	err := errors.Join(e.run(s, target), s.settle())
	time.Sleep(loadMargin)
	cancel()
	wg.Wait()
	return c.result, errors.Join(err, c.checkOrders())
}

func repeat(ctx context.Context, interval time.Duration, action func()) {
	for ticks := time.Tick(interval); ; action() {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
	}
}

// clients sends the requests of one event.
type clients struct {
	Load
	shop                *Shop
	oneShot, persistent http.Client

	mu      sync.Mutex
	proxies []dns.RR
	orders  map[string]bool // whether each was acknowledged
	result  Result
}

func newClients(s *Shop, load Load) *clients {
	c := &clients{Load: load, shop: s, orders: make(map[string]bool)}
	c.oneShot = http.Client{Timeout: load.Timeout, Transport: &http.Transport{DialContext: c.dial, DisableKeepAlives: true}}
	c.persistent = http.Client{Timeout: load.Timeout, Transport: &http.Transport{DialContext: c.dial, IdleConnTimeout: 2 * time.Second}}
	return c
}

func (c *clients) resolve() error {
	query := new(dns.Msg).SetQuestion("proxy.dev.shop.dewar.internal.", dns.TypeA)
	resp, _, err := (&dns.Client{Timeout: 5 * time.Second}).Exchange(query, "127.0.0.1:"+c.shop.DNSPort)
	if err != nil {
		return err
	}
	if resp.Rcode == dns.RcodeServerFailure {
		return errors.New("look up the proxies: SERVFAIL")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.proxies = resp.Answer
	return nil
}

func (c *clients) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	c.mu.Lock()
	proxies := c.proxies
	c.mu.Unlock()
	if len(proxies) == 0 {
		return nil, errors.New("DNS lists no proxy")
	}
	ip := proxies[rand.IntN(len(proxies))].(*dns.A).A
	return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ip.String(), c.shop.ProxyPort))
}

// send sends the request with number n, and records its result.
func (c *clients) send(n int) {
	start := time.Now()
	var order string
	var err error
	if n%2 == 0 {
		order = fmt.Sprint("item-", n)
		err = c.post(order, n%c.Rate == 0)
	} else {
		err = checkResponse(c.oneShot.Get("http://shop/"))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.result.Sent++
	if order != "" {
		c.orders[order] = err == nil
	}
	if err != nil {
		c.result.Failures = append(c.result.Failures, fmt.Errorf("%s: %w", start.Format(time.StampMilli), err))
	}
}

// post places an order. A slow one occupies a proxy and a web server until its body is complete.
func (c *clients) post(order string, slow bool) error {
	var pause pausingReader
	if slow {
		pause = pausingReader(slowDuration)
	}
	req, err := http.NewRequest(http.MethodPost, "http://shop/orders", io.MultiReader(pause, strings.NewReader(order)))
	if err != nil {
		return err
	}
	req.ContentLength = int64(len(order))
	return checkResponse(c.persistent.Do(req))
}

// pausingReader is empty, and takes this long to read.
type pausingReader time.Duration

func (r pausingReader) Read([]byte) (int, error) {
	time.Sleep(time.Duration(r))
	return 0, io.EOF
}

func checkResponse(resp *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %q", resp.Request.Method, resp.Status, body)
	}
	return err
}

func (c *clients) checkOrders() error {
	stored, err := c.shop.storedOrders()
	if err != nil {
		return err
	}
	for order, acknowledged := range c.orders {
		if stored[order] > 1 || (acknowledged && stored[order] == 0) {
			return fmt.Errorf("%s is stored %d times (acknowledged: %v)", order, stored[order], acknowledged)
		}
	}
	return nil
}
