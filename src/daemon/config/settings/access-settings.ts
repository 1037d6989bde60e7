import { ROLES, type Role } from '../../../api/dashboard/access.ts'
import { working } from './setting.ts'
import { badConfig, MAP, TEXT, textType, type SettingType } from './setting-types.ts'

const PORT_MAX = 65_535

const ADDRESS = textType<{ readonly host: string; readonly port: number } | undefined>((text, name) => {
  if (text === '') return undefined
  const [, address, hostName, port] = /^tcp:\/\/(?:\[([0-9a-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(text) ?? []
  const host = address ?? hostName
  if (host === undefined || Number(port) > PORT_MAX)
    throw badConfig(`${name}: invalid address: '${text}'; give tcp://HOST:PORT, such as tcp://0.0.0.0:7443`)
  return { host, port: Number(port) }
})

const ROLE_MAP: SettingType<Readonly<Record<string, Role>>> = {
  flagForm: 'words',
  fromFlag: (words, name) => expectRoles(MAP.fromFlag(words, name), name),
  fromJson: (value, name) => expectRoles(MAP.fromJson(value, name), name),
}

function expectRoles(given: Readonly<Record<string, string>>, name: string): Readonly<Record<string, Role>> {
  for (const [who, role] of Object.entries(given))
    if (!ROLES.some(each => each === role))
      throw badConfig(`${name}: invalid role of ${who}: '${role}'; one of ${ROLES.join(', ')}`)
  return given as Readonly<Record<string, Role>>
}

/**
 * Settings for the dashboard and for API roles, which dockerd lacks. working() declares a setting that has an effect.
 */
export const ACCESS_SETTINGS = {
  dashboard: working({
    flag: '--dashboard <address>',
    key: 'dashboard',
    type: ADDRESS,
    fallback: undefined,
    help: 'Serve the dashboard to invited people, by HTTPS: tcp://host:port',
  }),
  dashboardCertFile: working({
    flag: '--dashboard-cert <file>',
    key: 'dashboard-cert',
    type: TEXT,
    fallback: '',
    reloadable: true,
    help: 'TLS certificate file of the dashboard, with its chain',
  }),
  dashboardKeyFile: working({
    flag: '--dashboard-key <file>',
    key: 'dashboard-key',
    type: TEXT,
    fallback: '',
    reloadable: true,
    help: 'TLS key file of the dashboard',
  }),
  apiRoles: working({
    flag: '--api-role <name=role>',
    key: 'api-roles',
    type: ROLE_MAP,
    fallback: {},
    reloadable: true,
    help: "Role of a client certificate's common name, or of * for all others: viewer, operator or admin",
  }),
} as const
