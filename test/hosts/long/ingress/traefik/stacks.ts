/**
 * The labels of published stacks, with values for their variables and `@swarm` for `@docker`. Each names the GitHub
 * repository and the file that it is from, and what else was changed.
 */
type Labels = Readonly<Record<string, string>>

export interface Stack {
  readonly name: string
  /** Labels by the name of the service. */
  readonly services: Readonly<Record<string, Labels>>
  readonly hosts: readonly string[]
  /** Paths that the application has, or at which its routes part. */
  readonly paths: readonly string[]
  /** Names of the entry points for ports 80 and 443. */
  readonly entryPoints: readonly [plain: string, secure: string]
  /** Its routers have no `tls`. */
  readonly isPlain?: boolean
  /** Headers that its guards or middlewares look at. */
  readonly headers?: readonly (readonly [string, string])[]
}

/** Where forward-auth asks. The recorder decides there. */
export const DECIDER = { service: 'authelia', port: 9091, path: '/api/authz/forward-auth' }
export const DECIDER_URL = `http://${DECIDER.service}:${DECIDER.port}${DECIDER.path}`
/** The password is "test". */
export const USER = 'test:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/'
export const LOGINS = ['test:test', 'test:test', 'test:test', 'test:wrong', 'other:test'].map(
  login => ['Authorization', `Basic ${btoa(login)}`] as const,
)
export const SESSIONS = ['ada', 'ada', 'ada', 'bob', 'blocked', 'expired'].map(user => ['X-Session', user] as const)
export const ORIGINS = ['http://localhost:3000', 'http://localhost:3000', 'https://other.test', 'null'].map(
  origin => ['Origin', origin] as const,
)
export const WEB = ['web', 'websecure'] as const
const HTTP = ['http', 'https'] as const

/** Lines of `NAME=VALUE`, named without `traefik.http.`, for a service that has `traefik.enable`. */
export function enabled(...texts: readonly string[]): Labels {
  const lines = texts.flatMap(text => text.trim().split(/\n\s*/))
  const pairs = lines.map(
    line => [`traefik.http.${line.split('=', 1).join()}`, line.slice(line.indexOf('=') + 1)] as const,
  )
  return { 'traefik.enable': 'true', ...Object.fromEntries(pairs) }
}

/** A router for HTTPS, and its service. */
export function secureRouter(name: string, rule: string, port: number, entryPoint = 'websecure'): string {
  return `routers.${name}.rule=${rule}
    routers.${name}.entrypoints=${entryPoint}
    routers.${name}.service=${name}
    routers.${name}.tls=true
    routers.${name}.tls.certresolver=letsencrypt
    services.${name}.loadbalancer.server.port=${port}`
}

export const hostRule = (host: string): string => `Host(\`${host}\`)`

const compressed = (name: string, host: string, port: number): Labels =>
  enabled(
    secureRouter(name, hostRule(host), port),
    `services.${name}.loadbalancer.passhostheader=true
    routers.${name}.middlewares=compresstraefik
    middlewares.compresstraefik.compress=true`,
  )

const AUTHELIA = `middlewares.authelia.forwardAuth.address=${DECIDER_URL}
  middlewares.authelia.forwardAuth.trustForwardHeader=true
  middlewares.authelia.forwardAuth.maxResponseBodySize=8192
  middlewares.authelia.forwardAuth.authResponseHeaders=Remote-User,Remote-Groups,Remote-Name,Remote-Email`

const vaultRouters = (name: string, rule: string, port: number): string =>
  `routers.${name}-https.rule=${rule}
  routers.${name}-https.entrypoints=https
  routers.${name}-https.tls=true
  routers.${name}-https.service=${name}
  routers.${name}-http.rule=${rule}
  routers.${name}-http.entrypoints=http
  routers.${name}-http.middlewares=redirect-https
  routers.${name}-http.service=${name}
  services.${name}.loadbalancer.server.port=${port}`

export const PUBLISHED_STACKS: readonly Stack[] = [
  // heyvaldemar/nextcloud-traefik-letsencrypt-docker-compose
  {
    name: 'Nextcloud',
    hosts: ['cloud.test'],
    paths: ['/remote.php/dav/files/ada', '/.well-known/caldav', '/.well-known/carddav', '/.well-known/webfinger'],
    entryPoints: WEB,
    services: {
      nextcloud: enabled(
        secureRouter('nextcloud', hostRule('cloud.test'), 80),
        `services.nextcloud.loadbalancer.passhostheader=true
        routers.nextcloud.middlewares=dav,well-known,compresstraefik,nextcloud-securityheaders
        middlewares.compresstraefik.compress=true
        middlewares.dav.redirectregex.permanent=true
        middlewares.dav.redirectregex.regex=https?://([^/]*)/.well-known/(card|cal)dav
        middlewares.dav.redirectregex.replacement=https://\${1}/remote.php/dav/
        middlewares.well-known.redirectregex.permanent=true
        middlewares.well-known.redirectregex.regex=https?://([^/]*)(/.well-known[^#]*)
        middlewares.well-known.redirectregex.replacement=https://\${1}/index.php\${2}
        middlewares.nextcloud-securityheaders.headers.stsSeconds=15552000
        middlewares.nextcloud-securityheaders.headers.stsIncludeSubdomains=true
        middlewares.nextcloud-securityheaders.headers.stsPreload=true`,
      ),
    },
  },
  // authelia/authelia, examples/compose/lite/compose.yml. With the ports of the images, and with the middleware
  // repeated on the service that uses it, as Shoal asks.
  {
    name: 'Authelia',
    hosts: ['secure.test', 'secure.test', 'secure.test', 'authelia.test'],
    paths: ['/api/state', '/admin'],
    entryPoints: HTTP,
    headers: SESSIONS,
    services: {
      authelia: enabled(secureRouter('authelia', hostRule('authelia.test'), DECIDER.port, 'https'), AUTHELIA),
      secure: enabled(
        secureRouter('secure', hostRule('secure.test'), 80, 'https'),
        'routers.secure.middlewares=authelia@swarm',
        AUTHELIA,
      ),
    },
  },
  // Lucqqq/IT-docs, the page about Vaultwarden
  {
    name: 'Vaultwarden',
    hosts: ['pass.test'],
    paths: ['/api/sync', '/notifications/hub', '/notifications/hub/negotiate'],
    entryPoints: HTTP,
    services: {
      vaultwarden: enabled(
        `middlewares.redirect-https.redirectScheme.scheme=https
        middlewares.redirect-https.redirectScheme.permanent=true`,
        vaultRouters('bitwarden-ui', hostRule('pass.test'), 80),
        vaultRouters('bitwarden-websocket', 'Host(`pass.test`) && Path(`/notifications/hub`)', 3012),
      ),
    },
  },
  // heyvaldemar/immich-traefik-letsencrypt-docker-compose
  {
    name: 'Immich',
    hosts: ['photos.test'],
    paths: ['/api/assets', '/api/socket.io/'],
    entryPoints: WEB,
    services: { immich: compressed('immich', 'photos.test', 2283) },
  },
  // heyvaldemar/gitea-traefik-letsencrypt-docker-swarm
  {
    name: 'Gitea',
    hosts: ['git.test'],
    paths: ['/ada/notes.git/git-receive-pack', '/api/v1/repos/ada/notes/branches/fix%2Ftypo'],
    entryPoints: WEB,
    services: { gitea: compressed('gitea', 'git.test', 3000) },
  },
  // mother-of-all-self-hosting/ansible-role-grafana, templates/labels.j2, with a path prefix and one added header
  {
    name: 'Grafana',
    hosts: ['stats.test'],
    paths: ['/grafana', '/grafana/', '/grafana/api/live/ws', '/grafana/d/grafana', '/grafanas'],
    entryPoints: WEB,
    services: {
      grafana: enabled(
        secureRouter('grafana', 'Host(`stats.test`) && PathPrefix(`/grafana`)', 3000),
        `routers.grafana.middlewares=grafana-slashless-redirect,grafana-strip-prefix,grafana-add-headers
        middlewares.grafana-slashless-redirect.redirectregex.regex=(/grafana)$
        middlewares.grafana-slashless-redirect.redirectregex.replacement=\${1}/
        middlewares.grafana-strip-prefix.stripprefix.prefixes=/grafana
        middlewares.grafana-add-headers.headers.customresponseheaders.X-Frame-Options=SAMEORIGIN`,
      ),
    },
  },
  // ethibox/awesome-stacks, stacks/minio.yml
  {
    name: 'MinIO',
    hosts: ['s3.test', 's3.test', 'console.test'],
    paths: ['/bucket/key', '/bucket/folder//key', '/bucket/a%20b%2Bc'],
    entryPoints: WEB,
    isPlain: true,
    services: {
      minio: enabled(`routers.minio-1.rule=${hostRule('s3.test')}
        routers.minio-1.service=minio-1
        services.minio-1.loadbalancer.server.port=9000
        routers.minio-console-1.rule=${hostRule('console.test')}
        routers.minio-console-1.service=minio-console-1
        services.minio-console-1.loadbalancer.server.port=9001`),
    },
  },
  // tiangolo/dockerswarm.rocks, docs/portainer.yml, and the redirect from docs/traefik.yml
  {
    name: 'Portainer',
    hosts: ['portainer.test'],
    paths: ['/api/endpoints/1/docker/containers/json', '/api/websocket/exec'],
    entryPoints: HTTP,
    services: {
      traefik: enabled(`middlewares.https-redirect.redirectscheme.scheme=https
        middlewares.https-redirect.redirectscheme.permanent=true
        services.traefik-public.loadbalancer.server.port=8080`),
      portainer: enabled(`routers.portainer-http.rule=${hostRule('portainer.test')}
        routers.portainer-http.entrypoints=http
        routers.portainer-http.middlewares=https-redirect
        routers.portainer-https.rule=${hostRule('portainer.test')}
        routers.portainer-https.entrypoints=https
        routers.portainer-https.tls=true
        routers.portainer-https.tls.certresolver=le
        services.portainer.loadbalancer.server.port=9000`),
    },
  },
  // jellyfin/jellyfin-docs, the page about Traefik 2. With port 443, the service of the labels instead of one from a
  // file, and without the SSL options that Traefik 3 has dropped.
  {
    name: 'Jellyfin',
    hosts: ['media.test'],
    paths: ['/web/index.html', '/Videos/1/stream.mp4', '/socket'],
    entryPoints: WEB,
    services: {
      jellyfin: enabled(
        secureRouter('jellyfin', hostRule('media.test'), 8096),
        `routers.jellyfin.middlewares=jellyfin-mw
        middlewares.jellyfin-mw.headers.customResponseHeaders.X-Robots-Tag=noindex,nofollow,nosnippet,noarchive
        middlewares.jellyfin-mw.headers.STSSeconds=315360000
        middlewares.jellyfin-mw.headers.STSIncludeSubdomains=true
        middlewares.jellyfin-mw.headers.STSPreload=true
        middlewares.jellyfin-mw.headers.forceSTSHeader=true
        middlewares.jellyfin-mw.headers.frameDeny=true
        middlewares.jellyfin-mw.headers.contentTypeNosniff=true
        middlewares.jellyfin-mw.headers.browserXSSFilter=true
        middlewares.jellyfin-mw.headers.customFrameOptionsValue=allow-from https://media.test
        services.jellyfin.loadBalancer.passHostHeader=true
        routers.jellyfin-insecure.entryPoints=web
        routers.jellyfin-insecure.rule=${hostRule('media.test')}
        routers.jellyfin-insecure.service=jellyfin
        routers.jellyfin-insecure.middlewares=jellyfin-insecure-mw
        middlewares.jellyfin-insecure-mw.redirectscheme.scheme=https
        middlewares.jellyfin-insecure-mw.redirectscheme.permanent=false`,
      ),
    },
  },
  // szjakab/nuvolar-exercise, api-gateway.json.tpl. With a name for the router, and the port of the container.
  {
    name: 'API with CORS',
    hosts: ['api.test'],
    paths: ['/orders', '/customers/7'],
    entryPoints: WEB,
    isPlain: true,
    headers: ORIGINS,
    services: {
      gateway: enabled(`routers.gateway.rule=${hostRule('api.test')}
        routers.gateway.middlewares=api-cors
        services.gateway.loadbalancer.server.port=3000
        middlewares.api-cors.headers.accesscontrolallowmethods=GET,OPTIONS,PUT,POST,DELETE
        middlewares.api-cors.headers.accesscontrolalloworiginlist=http://localhost:3000
        middlewares.api-cors.headers.accesscontrolmaxage=100
        middlewares.api-cors.headers.accesscontrolallowheaders=Origin,Content-Length,Content-Type
        middlewares.api-cors.headers.accesscontrolexposeheaders=X-Auth-Info
        middlewares.api-cors.headers.accesscontrolallowcredentials=true
        middlewares.api-cors.headers.addvaryheader=true`),
    },
  },
  // ethibox/awesome-stacks, stacks/registry.yml
  {
    name: 'Registry',
    hosts: ['registry.test'],
    paths: ['/v2/', '/v2/ada/app/blobs/uploads/', '/v2/ada/app/manifests/sha256:0123abcd'],
    entryPoints: WEB,
    isPlain: true,
    services: {
      registry: enabled(`routers.registry-1.rule=${hostRule('registry.test')}
        services.registry-1.loadbalancer.server.port=5000`),
    },
  },
  // ethibox/awesome-stacks, stacks/element.yml
  {
    name: 'Matrix',
    hosts: ['chat.test'],
    paths: ['/_matrix/client/v3/rooms/%21a%3Achat.test/state/m.room.name/', '/_synapse/admin', '/admin', '/admin/'],
    entryPoints: WEB,
    isPlain: true,
    services: {
      element: enabled(`routers.element-1.rule=${hostRule('chat.test')}
        services.element-1.loadbalancer.server.port=80`),
      synapse: enabled(
        'routers.synapse-1.rule=Host(`chat.test`) && (PathPrefix(`/_matrix`) || PathPrefix(`/_synapse`))',
        'services.synapse-1.loadbalancer.server.port=8008',
      ),
      'synapse-admin': enabled(
        'routers.synapse-admin-1.rule=Host(`chat.test`) && PathPrefix(`/admin`)',
        `routers.synapse-admin-1.middlewares=synapse-admin-1,synapse-admin_path-1
        services.synapse-admin-1.loadbalancer.server.port=8080
        middlewares.synapse-admin-1.redirectregex.regex=^(.*)/admin$
        middlewares.synapse-admin-1.redirectregex.replacement=\${1}/admin/
        middlewares.synapse-admin_path-1.stripprefix.prefixes=/admin`,
      ),
    },
  },
  // ethibox/awesome-stacks, stacks/adminer.yml
  {
    name: 'Adminer',
    hosts: ['db.test'],
    paths: ['/index.php'],
    entryPoints: WEB,
    isPlain: true,
    headers: LOGINS,
    services: {
      adminer: enabled(`routers.adminer-1.rule=${hostRule('db.test')}
        services.adminer-1.loadbalancer.server.port=8080
        routers.adminer-1.middlewares=adminer-1-auth
        middlewares.adminer-1-auth.basicauth.users=${USER}`),
    },
  },
  // frigi83/traefik-examples, example_guacamole
  {
    name: 'Guacamole',
    hosts: ['desk.test'],
    paths: ['/websocket-tunnel', '/api/tokens'],
    entryPoints: ['web', 'web-secure'],
    services: {
      guacamole: enabled(
        secureRouter('guacamole', hostRule('desk.test'), 8080, 'web-secure'),
        `routers.guacamole.middlewares=guacamoleMdl
        middlewares.guacamoleMdl.addprefix.prefix=/guacamole`,
      ),
    },
  },
]
