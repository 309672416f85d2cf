listen: none
services:
  - service: shop
    id: shop-1
    address: 127.0.0.1:9100
    checks:
      - {http: "http://127.0.0.1:9100/health", interval: 2s}
files:
  - config: acme/prod/flags
    template: /srv/shop/flags.template
    target: /srv/shop/flags.json
    check: [python3, /srv/shop/check.py, "{}"]
    # With the instance's id, a rollout can tell that a flag has made the instance unhealthy.
    client-id: shop-1
