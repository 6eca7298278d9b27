/** prom-client has declarations only for its index. This is what is used of its class `Registry`. */
declare module 'prom-client/lib/registry.js' {
  export default class Registry {
    static readonly PROMETHEUS_CONTENT_TYPE: string
    /** A registry needs no more of a metric. The classes of prom-client would keep numbers of their own. */
    registerMetric(metric: { readonly name: string; get(): object }): void
    metrics(): Promise<string>
  }
}
