import { messageOf } from '../../base/errors.ts'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from './stack.ts'
import { expandTemplate, sampleContext, type TemplateContext } from './template.ts'
import { invalidSpec } from './validate-annotations.ts'
import { validateClusterMount } from './validate-cluster-volume.ts'
import { validateHostSettings } from './host/validate-host-settings.ts'
import type {
  Annotations,
  ConfigReference,
  ContainerSpec,
  FileTarget,
  HealthConfig,
  Mount,
  SecretReference,
} from '../generated/specs.ts'
import { secretVariablesOf } from './secret-variables.ts'

const MILLISECOND_NS = 1_000_000
// The reference grammar of the image distribution specification, in the looseness that matters here:
// [host[:port]/]path[:tag][@digest].
const HOST = /(?:[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?(?::\d+)?\/|\[[a-fA-F0-9:]+\](?::\d+)?\/)/.source
const NAME = /[a-z0-9]+(?:(?:\.|_{1,2}|-+)[a-z0-9]+)*/.source
const TAG = /(?::[\w][\w.-]{0,127})/.source
const DIGEST = /(?:@[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,})/.source
const IMAGE = new RegExp(`^${HOST}?${NAME}(?:\\/${NAME})*${TAG}?${DIGEST}?$`)

/** @param service fields for templates @throws ShoalError `invalid-spec` with Docker's messages */
export function validateContainerSpec(container: ContainerSpec | undefined, service: Partial<Annotations> = {}): void {
  if (container === undefined) throw invalidSpec('ContainerSpec: missing in service spec')
  validateImage(container.image)
  validateMounts(container.mounts)
  validateHealthcheck(container.healthcheck)
  validateTemplates(container, service)
  validateReferences('secret', container.secrets)
  validateReferences('config', container.configs)
  validateSecretVariables(container)
  validateHostSettings(
    container.host,
    [COMPOSE_SERVICE_LABEL, STACK_LABEL].every(label => service.labels?.[label]),
  )
}

function validateImage(image: string): void {
  if (image === '') throw invalidSpec('ContainerSpec: image reference must be provided')
  if (!IMAGE.test(image)) throw invalidSpec(`ContainerSpec: "${image}" is not a valid repository/tag`)
}

function validateMounts(mounts: readonly Mount[]): void {
  const targets = new Set<string>()
  for (const mount of mounts) {
    if (targets.has(mount.target)) throw invalidSpec(`ContainerSpec: duplicate mount point: ${mount.target}`)
    targets.add(mount.target)
    if (mount.type === 'cluster') validateClusterMount(mount)
    if (mount.type === 'npipe')
      throw invalidSpec(
        `ContainerSpec: mounts of type ${mount.type} are not supported: ${mount.target}; use a volume or a bind mount`,
      )
  }
}

function validateHealthcheck(check: HealthConfig | undefined): void {
  if (check === undefined) return
  const durations = {
    Interval: check.intervalNs,
    Timeout: check.timeoutNs,
    StartPeriod: check.startPeriodNs,
    StartInterval: check.startIntervalNs,
  }
  for (const [name, value] of Object.entries(durations)) {
    if (value !== 0 && value < MILLISECOND_NS)
      throw invalidSpec(`ContainerSpec: ${name} in HealthConfig cannot be less than 1ms`)
  }
  if (check.retries < 0) throw invalidSpec('ContainerSpec: Retries in HealthConfig cannot be negative')
}

/** Expands all templates with sample values, to refuse those that would fail on the node. */
function validateTemplates(container: ContainerSpec, service: Partial<Annotations>): void {
  const context = sampleContext(service)
  const check = (field: string, text: string, template = text): void =>
    checkTemplate({ field, text, template }, context)
  check('hostname', container.hostname)
  for (const entry of container.env) if (entry.includes('=')) check('env', entry, entry.slice(entry.indexOf('=') + 1))
  for (const { source, target, volume } of container.mounts) {
    check('mount source', source)
    check('mount target', target)
    for (const label of Object.values(volume?.labels ?? {})) check('volume labels', label)
    for (const option of Object.values(volume?.driver?.options ?? {})) check('volume driver options', option)
  }
}

function checkTemplate(
  { field, text, template }: { readonly field: string; readonly text: string; readonly template: string },
  context: TemplateContext,
): void {
  try {
    expandTemplate(template, context)
  } catch (error) {
    throw invalidSpec(`expanding ${field} ${JSON.stringify(text)} failed: ${messageOf(error)}`)
  }
}

function validateReferences(
  kind: 'secret' | 'config',
  references: readonly (SecretReference | ConfigReference)[],
): void {
  const names = new Map<string, string>()
  for (const reference of references) {
    const { id, name, file } = partsOf(reference)
    if (id === '' || name === '') throw invalidSpec(`malformed ${kind} reference`)
    if (file === undefined) {
      if ('runtime' in reference && reference.runtime) continue
      throw invalidSpec(`malformed ${kind} reference, no target provided`)
    }
    if (file.name === '') throw invalidSpec(`malformed file ${kind} reference, invalid target file name provided`)
    const other = names.get(file.name)
    if (other !== undefined)
      throw invalidSpec(`${kind} references '${other}' and '${name}' have a conflicting target: '${file.name}'`)
    names.set(file.name, name)
  }
}

function validateSecretVariables(container: ContainerSpec): void {
  for (const { variable, secretName } of secretVariablesOf(container)) {
    if (!/^[^=\0]{1,1000}$/.test(variable)) throw invalidSpec(`invalid name of a secret variable: "${variable}"`)
    if (container.env.some(entry => entry.split('=')[0] === variable))
      throw invalidSpec(
        `the variable ${variable} is the secret ${secretName}; to set it, add --secret-rm ${secretName}`,
      )
  }
}

function partsOf(reference: SecretReference | ConfigReference): {
  id: string
  name: string
  file: FileTarget | undefined
} {
  if ('secretId' in reference) return { id: reference.secretId, name: reference.secretName, file: reference.file }
  return { id: reference.configId, name: reference.configName, file: reference.file }
}
