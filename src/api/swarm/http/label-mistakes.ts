import { similar } from '../../../base/text/closest.ts'
import { orReason, type Labels } from '../labels/label-values.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { listOf, shown } from './http-values.ts'
import { isKnownName, isOwnLabel, PREFIX } from './own-names.ts'
import { readHttpRoutes, replacesTraefik } from './read-http-routes.ts'

const MISTAKES_SHOWN = 10
const PATH_PREFIX_LABEL = /^shoal\.http\.(?:routes\.[\w-]+\.)?(?:path|strip)$/

export interface LabelMistake {
  readonly message: string
  readonly remedy: string
}

/** Finds labels that are accepted, but probably do not do what their author intended. */
export function labelMistakes(spec: ServiceSpec): readonly LabelMistake[] {
  const labels = spec.annotations?.labels ?? {}
  return [
    ...(replacesTraefik(labels) ? [REPLACED] : []),
    ...misplacedMistake(Object.keys(misplacedLabels(spec))),
    ...Object.entries(labels).flatMap(([name, value]) => [
      ...misspeltMistake(name),
      ...wildcardPathMistake(name, value),
    ]),
  ].slice(0, MISTAKES_SHOWN)
}

/** The host names that the service would have if its labels were spelled and placed right. */
export function meantHosts(spec: ServiceSpec): readonly string[] {
  const labels = Object.entries({ ...misplacedLabels(spec), ...spec.annotations?.labels })
  const meant = Object.fromEntries(labels.map(([name, value]) => [meantName(name) ?? name, value]))
  const read = orReason(() => readHttpRoutes(meant, { ports: [80] }))
  return typeof read === 'string' ? [] : read.routes.map(({ host }) => host)
}

const REPLACED: LabelMistake = {
  message: `${PREFIX}host replaces all labels traefik.*: their rules, paths and middlewares have no effect`,
  remedy: `remove ${PREFIX}host and ${PREFIX}port to keep Traefik's routers, or else the labels traefik.*`,
}

/** Ingress labels that are set on the containers, but not on the service. */
function misplacedLabels({ annotations, task }: ServiceSpec): Labels {
  return Object.fromEntries(
    Object.entries(task?.container?.labels ?? {}).filter(
      ([name, value]) =>
        (isOwnLabel(name) || /^traefik\.http\./i.test(name) || /^traefik\.enable=true$/i.test(`${name}=${value}`)) &&
        annotations?.labels[name] === undefined,
    ),
  )
}

function misplacedMistake([first, ...others]: readonly string[]): readonly LabelMistake[] {
  if (first === undefined) return []
  const names =
    others.length === 0 ? `label ${shown(first)} has` : `labels ${shown(first)} and ${others.length} more have`
  return [
    {
      message: `the container ${names} no effect: the HTTP ingress reads the labels of the service`,
      remedy: 'use deploy.labels instead of labels in a stack file, or --label instead of --container-label',
    },
  ]
}

function misspeltMistake(name: string): readonly LabelMistake[] {
  const meant = meantName(name)
  if (meant === undefined) return []
  return [{ message: `label ${shown(name)} has no effect`, remedy: `did you mean ${shown(meant)}?` }]
}

/** The intended name of a misspelt label such as `shoal.https.auth`, `shoal.htpp` or `shoal.auth`. */
function meantName(name: string): string | undefined {
  if (isOwnLabel(name)) return undefined
  const [, first = '', rest = ''] = /^([a-z]{4,6})[._-](.+)$/i.exec(name) ?? []
  if (!resembles(first, 'shoal')) return undefined
  const [, second = '', last] = /^([a-z]{3,5})(?:[._-](.+))?$/i.exec(rest) ?? []
  if (resembles(second, 'http')) return last === undefined ? 'shoal.http' : PREFIX + last.toLowerCase()
  return isKnownName(rest.toLowerCase()) ? PREFIX + rest.toLowerCase() : undefined
}

/** Whether the words differ only in case, in one letter, or in the order of their letters. */
function resembles(text: string, word: string): boolean {
  const sorted = (letters: string): string => letters.toLowerCase().split('').sort().join('')
  return sorted(text) === sorted(word) || similar(text.toLowerCase(), [word], 1) !== undefined
}

function wildcardPathMistake(name: string, value: string): readonly LabelMistake[] {
  const path = PATH_PREFIX_LABEL.test(name) ? listOf(value).find(each => each.includes('*')) : undefined
  if (path === undefined) return []
  return [
    {
      message: `label ${name}: the * in ${shown(path)} matches only a star`,
      remedy: `a path is a prefix and needs none: write ${shown(path.slice(0, path.indexOf('*')))}`,
    },
  ]
}
