version: 1
name: flags
scope: [acme/prod/flags]
configs:
  acme/prod/flags:
    files: {cart: cart.json, pool-size: pool-size.json}
    schema: schema.json
    rollout: {bake: 10m, service: shop, max-unhealthy: 0}
