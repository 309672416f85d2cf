# An example for Alertmanager: the shop's team gets the alerts that name its services and configurations.
route:
  receiver: platform
  group_by: [alertname, job, name]
  routes:
    # A service's name is NAMESPACE/SERVICE, and a configuration's is TENANT/ENVIRONMENT/APPLICATION.
    - matchers: ['name=~"shop/.*|default/(cart|pricing)"']
      receiver: shop
receivers:
  # Replace these by the teams' pagers, for example with pagerduty_configs.
  - name: platform
    webhook_configs: [{url: "https://pager.example/platform"}]
  - name: shop
    webhook_configs: [{url: "https://pager.example/shop"}]
