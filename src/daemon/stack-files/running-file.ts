import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { plainServiceSpec } from '../../api/swarm/plain-task-spec.ts'
import { messageOf } from '../../base/errors.ts'
import { familiarImage, IMAGE_LABEL } from '../../compose/convert/convert-service.ts'
import { convertStack } from '../../compose/convert/convert-stack.ts'
import { exportStack, type RunningStack } from '../../compose/export/export-stack.ts'
import { loadStackText } from '../../compose/load/load-stack.ts'
import { writeStack } from '../../compose/load/write-stack.ts'
import { fieldChanges } from '../../http/convert/field-changes.ts'
import { serviceSpecFromJson, serviceSpecToJson } from '../../http/convert/service-spec.ts'

/** Fields that the cluster or the client fills in, and no file has. */
const GENERATED_FIELDS = /\.(ForceUpdate|SecretID|ConfigID|CredentialSpec\.Config)$/

export interface ExportedStackFile {
  readonly text: string
  /** The specs that the text converts to, by service name. */
  readonly specs: ReadonlyMap<string | undefined, ServiceSpec>
}

/** Exports a running stack as a Compose file, then loads the file again to find what it cannot express. */
export async function exportRunningStack(running: RunningStack): Promise<ExportedStackFile> {
  const body = writeStack(exportStack(running))
  try {
    const { request } = convertStack({ stack: running.name, model: await loadStackText(body), isShoal: true })
    const specs = new Map((request.Services ?? []).map(spec => [spec.Name, spec]))
    const gaps = running.services.flatMap(spec => gapsOf(spec, specs.get(spec.Name)))
    return { text: header(running.name, gaps) + body, specs }
  } catch (error) {
    // Strip line and column numbers: the header shifts the lines, so they would be wrong.
    const gaps = messageOf(error)
      .replaceAll(/^\S+:\d+:\d+: /gm, '')
      .split('\n')
    return {
      text:
        header(
          running.name,
          gaps.map(gap => `to be corrected before a deployment: ${gap}`),
        ) + body,
      specs: new Map(),
    }
  }
}

function header(stack: string, gaps: readonly string[]): string {
  const lines = [
    `Made from the running specs of the stack ${stack}.`,
    'It has no comments, anchors or variables of the original file. Secrets and configs are external.',
    ...(gaps.length === 0 ? [] : ['This file cannot express:', ...gaps.map(gap => `- ${gap}`)]),
  ]
  // Label names are user input: replace control characters, which could break out of the YAML comment.
  return lines.map(line => `# ${line.replace(/[\p{C}\u2028\u2029]/gu, '?')}\n`).join('')
}

function gapsOf(running: ServiceSpec, exported: ServiceSpec | undefined): readonly string[] {
  const name = running.Name ?? ''
  if (exported === undefined) return [`service ${name}: its name lacks the stack's prefix, and pruning would remove it`]
  const isPinned = running.TaskTemplate?.ContainerSpec?.Image?.includes('@') === true
  return fieldChanges(comparable(running), comparable(exported))
    .map(({ Path }) => Path)
    .filter(path => !GENERATED_FIELDS.test(path) && !path.includes(IMAGE_LABEL))
    .filter(path => !(isPinned && path.startsWith('TaskTemplate.Placement.Platforms')))
    .map(path => `service ${name}: ${path}`)
}

/** Normalizes a spec for comparison: adds the managers' defaults, and drops the image digest. */
function comparable(json: ServiceSpec): ServiceSpec {
  const { Mode, ...spec } = serviceSpecToJson(plainServiceSpec(serviceSpecFromJson(json)))
  const container = spec.TaskTemplate?.ContainerSpec
  const Image = familiarImage(container?.Image?.replace(/@.*/, '') ?? '')
  return {
    ...spec,
    Mode,
    EndpointSpec: { ...spec.EndpointSpec, Mode: spec.EndpointSpec?.Mode ?? 'vip' },
    TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...container, Image } },
  }
}
