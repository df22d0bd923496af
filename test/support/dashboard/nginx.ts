/** Debian's nginx in front of the admin listener, with the configurations that people copy. */
import { existsSync } from 'node:fs';
import { freePort } from '@godwit/testkit/free-port';
import { startOwned } from '../start-owned.ts';

const program = '/usr/sbin/nginx';

export const nginxMissing: string | false =
  !existsSync(program) &&
  process.env.CI === undefined &&
  'nginx is not installed: sudo apt-get install nginx-light';

/** Each configuration's path, and the headers that it sets besides those for WebSockets. */
export const nginxSetups = {
  'below a path, with the Host of the upstream': { path: '/mqtt', headers: '' },
  'on another port, with a Host that lacks it': {
    path: '',
    headers:
      'proxy_set_header Host $host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;',
  },
} as const;

export interface Nginx extends AsyncDisposable {
  /** The dashboard's address, without a final slash. */
  readonly url: string;
}

export function startNginx(
  adminUrl: string,
  { path, headers }: { readonly path: string; readonly headers: string },
): Promise<Nginx> {
  return startOwned(async fixture => {
    const { folder } = fixture;
    const port = await freePort();
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      one => `${one}_temp_path ${folder}/${one};`,
    );
    const config = `daemon off; master_process off; pid ${folder}/pid; error_log stderr notice; events {}
    http { access_log off; ${temporary.join(' ')}
      server { listen 127.0.0.1:${port};
        location ${path}/ { proxy_pass ${adminUrl}/; proxy_http_version 1.1; ${headers}
          proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection "upgrade"; } } }`;
    const nginx = fixture.spawn(program, [
      '-e',
      'stderr',
      '-c',
      fixture.write('nginx.conf', config),
    ]);
    // nginx logs this after it has bound its port.
    await nginx.says(/getrlimit/);
    return { url: `http://127.0.0.1:${port}${path}` };
  });
}
