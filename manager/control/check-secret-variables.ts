import type { SecretSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import { versionNeeded, withVersions } from '../../src/api/swarm/capability.ts'
import { literalAddress, secretNamedIn } from '../../src/api/engine/secret-address.ts'
import { secretVariablesOf, variableValue, type SecretVariable } from '../../src/api/swarm/secret-variables.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'
import { managersWithout } from '../store/outdated-managers.ts'

/**
 * Refuses secret variables whose data no variable can hold, and a service's first one while an older manager could
 * lead, which would give the tasks to nodes that reject them.
 * @throws ShoalError `bad-secret-variable`, `invalid-spec`
 */
export function checkSecretVariables(view: StoreView, spec: ServiceSpec, before: ServiceSpec | undefined): void {
  const variables = secretVariablesOf(spec.task?.container)
  for (const each of variables) checkData(each, view.get('secret', each.secretId)?.spec)
  if (variables.length === 0 || secretVariablesOf(before?.task?.container).length > 0) return
  const older = managersWithout(view, 'secret-variables').filter(node => node.description)
  if (older.length > 0)
    throw invalidSpec(
      `secret variables need ${versionNeeded('secret-variables')} on all managers; upgrade ${withVersions(older)}`,
    )
}

/** Refuses new data that a service's variable cannot hold. @throws ShoalError `bad-secret-variable` */
export function checkNewValue(view: StoreView, secret: SecretSpec): void {
  for (const { spec } of view.list('service'))
    for (const each of secretVariablesOf(spec?.task?.container))
      if (each.secretName === secret.annotations?.name) checkData(each, secret)
}

/** Only the node sees what a plugin or a template gives. */
function checkData(variable: SecretVariable, secret: SecretSpec | undefined): void {
  if (secret !== undefined && secret.driver === undefined && !secret.templating?.name)
    variableValue(variable, secret.data)
}

/**
 * Refuses a new plain variable `secret://NAME`, as Docker's clients send it: that text would become the password, and
 * `docker stack deploy` prints no warning for a new service. Variables that the service has already stay.
 * @throws ShoalError `invalid-spec`
 */
export function refuseUnresolved(spec: ServiceSpec | undefined, before?: ServiceSpec): void {
  const known = before === undefined ? [] : unresolvedVariables(before)
  const fault = unresolvedVariables(spec).find(each => !known.includes(each))
  if (fault !== undefined) throw invalidSpec(fault)
}

/** A sentence for each plain variable that looks like a secret variable. */
export function unresolvedVariables(spec: ServiceSpec | undefined): readonly string[] {
  return (spec?.task?.container?.env ?? []).flatMap(entry => {
    const name = secretNamedIn(entry)
    return name === undefined
      ? []
      : `${entry} was sent as plain text. To use the secret, set it with the shoal command of ` +
          `${versionNeeded('secret-variables')}; for the text itself, write ${literalAddress(name)}`
  })
}
