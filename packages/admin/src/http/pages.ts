/** The pages of a dashboard, from a folder of built files. */
import { serveStatic } from '@hono/node-server/serve-static';
import type { AdminApp } from './app-parts.ts';

const headers = {
  // Allow only same-origin scripts, styles and connections, and forbid framing.
  'content-security-policy':
    "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; " +
    "form-action 'self'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
} as const;

/** Matches file names with a content hash, such as `main-4F1C0B7D.js`. */
const hashedName = /[.-][\w-]{8,}\.\w+$/;

/**
 * Serves all paths outside the API from `folder`, precompressed (`.br`, `.gz`) if available. A path
 * without a file name gets `index.html`, whose script does the routing.
 */
export function addPages(app: AdminApp, folder: string): void {
  const files = serveStatic({ root: folder, precompressed: true });
  const index = serveStatic({ root: folder, precompressed: true, path: 'index.html' });
  app.get('/*', async (call, next) => {
    const { path } = call.req;
    if (path.startsWith('/api/')) return next();
    const isFile = /\.\w+$/.test(path);
    const nothing = async (): Promise<void> => {};
    const response = await (isFile ? files : index)(call, nothing);
    if (!(response instanceof Response)) return next();
    for (const [name, value] of Object.entries(headers)) response.headers.set(name, value);
    const isHashed = hashedName.test(path);
    const caching = isHashed ? 'public, max-age=31536000, immutable' : 'no-cache';
    response.headers.set('cache-control', caching);
    return response;
  });
}
