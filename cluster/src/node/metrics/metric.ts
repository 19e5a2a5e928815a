/** The metrics of a node, and their text for Prometheus (https://prometheus.io/docs/instrumenting/exposition_formats). */

export interface Sample {
  readonly labels?: Readonly<Record<string, string>>
  readonly value: number
  /** For the samples of a histogram: the end of their name. */
  readonly part?: 'bucket' | 'sum' | 'count'
}

export interface Metric {
  readonly name: string
  readonly help: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly samples: readonly Sample[]
}

type Values = number | readonly Sample[]

export function counter(name: `${string}_total`, help: string, values: Values): Metric {
  return { name, help, type: 'counter', samples: samplesOf(values) }
}

export function gauge(name: string, help: string, values: Values): Metric {
  return { name, help, type: 'gauge', samples: samplesOf(values) }
}

/** The label `cluster` is left to the scrape configuration. There is no sample until the ID is known. */
export function clusterInfo(name: string, id: string | undefined): Metric {
  const samples = id === undefined ? [] : [{ labels: { cluster_id: id, cluster_name: name }, value: 1 }]
  return gauge('synod_cluster_info', 'Always 1; the labels identify the cluster', samples)
}

function samplesOf(values: Values): readonly Sample[] {
  return typeof values === 'number' ? [{ value: values }] : values
}

export function prometheus(metrics: readonly Metric[]): string {
  let text = ''
  for (const { name, help, type, samples } of metrics) {
    text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`
    for (const { labels, value, part } of samples) {
      text += `${part === undefined ? name : `${name}_${part}`}${labelText(labels)} ${value}\n`
    }
  }
  return text
}

function labelText(labels: Readonly<Record<string, string>> = {}): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}
