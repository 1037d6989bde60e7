import type { TemplateFunctions } from '../../base/go-template/functions.ts'
import { TemplateBudget } from '../../base/go-template/errors-and-limits.ts'
import { GoTemplate } from '../../base/go-template/template.ts'
import { GoStruct, textMap } from '../../base/go-template/value.ts'

/** Template fields of a task, under the names that Docker documents. */
export interface TemplateFields {
  readonly service: {
    readonly id: string
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  }
  readonly node: {
    readonly id: string
    readonly hostname: string
    readonly os: string
    readonly architecture: string
  }
  readonly task: { readonly id: string; readonly name: string; readonly slot: string }
}

/** The fields, and the budget that all templates of the task share. */
export interface TemplateContext {
  readonly data: GoStruct
  readonly labels: Readonly<Record<string, string>>
  readonly budget: TemplateBudget
  /** Whether a missing label is an error, as in Docker; true if absent. */
  readonly isMissingKeyFailure?: boolean
}

/** {{join "-" .Service.Name .Task.Slot}}, unlike the join of `docker --format`. */
const FUNCTIONS: TemplateFunctions = {
  join: {
    parameters: ['string'],
    rest: 'string',
    call: (separator, ...texts) => (texts as readonly string[]).join(separator as string),
  },
}
/** Labels whose names are invalid in Go templates: {{.Service.Labels.com.example.tier}}, {{.Service.Labels.my-tier}} */
const LABEL_PATH = /(\{\{(?:-(?=\s))?\s*)\.Service\.Labels\.([^\s{}"|()]+)(\s*(?:\s-)?\}\})/g

export function templateContext({ service, node, task }: TemplateFields): TemplateContext {
  // Type names and field order appear in Docker's messages, and in the output of {{.}}.
  const data = new GoStruct('*template.Context', {
    Service: new GoStruct('struct { ID string; Name string; Labels map[string]string }', {
      ID: service.id,
      Name: service.name,
      Labels: textMap(service.labels),
    }),
    Node: new GoStruct('struct { ID string; Hostname string; Platform template.Platform }', {
      ID: node.id,
      Hostname: node.hostname,
      Platform: new GoStruct('template.Platform', { Architecture: node.architecture, OS: node.os }),
    }),
    Task: new GoStruct('struct { ID string; Name string; Slot string }', {
      ID: task.id,
      Name: task.name,
      Slot: task.slot,
    }),
  })
  return { data, labels: service.labels, budget: new TemplateBudget() }
}

/** Sample values for a service without tasks. */
export function sampleContext(service: {
  readonly name?: string
  readonly labels?: Readonly<Record<string, string>>
}): TemplateContext {
  const { name = 'service', labels = {} } = service
  const id = 'sampleidsampleidsampleid1'
  return templateContext({
    service: { id, name, labels },
    node: { id, hostname: 'sample-hostname-of-a-node', os: 'linux', architecture: 'x86_64' },
    task: { id, name: `${name}.1.${id}`, slot: '1' },
  })
}

/**
 * Expands a Go template (D-830).
 * @throws ShoalError `template-malformed`, `template-unknown-field`, `template-failed`, `template-too-costly`
 * (invalid-argument)
 */
export function expandTemplate(text: string, context: TemplateContext, functions: TemplateFunctions = {}): string {
  if (!text.includes('{{')) return text
  const { data, budget, isMissingKeyFailure = true } = context
  const template = new GoTemplate(
    'expansion',
    withLabelNames(text, context.labels),
    { ...FUNCTIONS, ...functions },
    budget,
  )
  return template.run(data, { isMissingKeyFailure, budget })
}

/** Supports label names that Go templates refuse, for services of the first release. */
function withLabelNames(text: string, labels: Readonly<Record<string, string>>): string {
  return text.replace(LABEL_PATH, (whole, open: string, name: string, close: string) =>
    Object.hasOwn(labels, name) ? `${open}index .Service.Labels ${JSON.stringify(name)}${close}` : whole,
  )
}
