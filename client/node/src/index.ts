export { Cairn } from "./client.js";
export type { Config, ConfigFollower, ConfigOptions } from "./config.js";
export { CairnError } from "./errors.js";
export type { Check, Instance, InstanceSpec, Port, ReportedState, Selector, State } from "./instance.js";
export type { PickOptions } from "./picker.js";
export type { Registration } from "./registration.js";
export { type ResolverOptions, registerResolver } from "./resolver.js";
export type { Service, WatchOptions } from "./service.js";
export type { CairnOptions } from "./settings.js";
