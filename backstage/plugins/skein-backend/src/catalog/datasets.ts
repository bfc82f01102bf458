import type { BackstageCredentials } from '@backstage/backend-plugin-api';
import { CATALOG_FILTER_EXISTS } from '@backstage/catalog-client';
import { stringifyEntityRef } from '@backstage/catalog-model';
import type { CatalogService } from '@backstage/plugin-catalog-node';
import { DATASET_ANNOTATION } from '@skein/backstage-plugin-common';

/** References of the portal's own entities for tables, by `CONNECTION:DATABASE.TABLE`. */
export type Datasets = Map<string, string>;

export async function findDatasets(catalog: CatalogService, credentials: BackstageCredentials): Promise<Datasets> {
  const { items } = await catalog.getEntities(
    {
      filter: { [`metadata.annotations.${DATASET_ANNOTATION}`]: CATALOG_FILTER_EXISTS },
      fields: ['kind', 'metadata.namespace', 'metadata.name', 'metadata.annotations'],
    },
    { credentials },
  );
  return new Map(
    items.map(entity => [entity.metadata.annotations?.[DATASET_ANNOTATION] ?? '', stringifyEntityRef(entity)]),
  );
}
