#include "s3/folder.h"

#include <algorithm>
#include <utility>

#include "config/backup_config.h"
#include "rejoin/crdt/hex.h"

namespace rejoin::node::s3 {
namespace {

constexpr std::string_view manifest_suffix = ".manifest";

std::string manifest_name(const BackupId& id) {
  return id.to_string() + std::string(manifest_suffix);
}

std::string object_name(const BackupId& id, std::uint64_t number) {
  constexpr std::size_t digits_min = 6;
  const std::string digits = std::to_string(number);
  return id.to_string() + '/' + std::string(digits_min - std::min(digits_min, digits.size()), '0') +
         digits;
}

}  // namespace

Result<Repository> Repository::open(const BackupConfig& config, const std::string& url,
                                    const TransferHooks& hooks,
                                    const std::shared_ptr<CredentialSource>& credentials) {
  auto parsed = S3Url::parse(url);
  if (!parsed) return std::move(parsed).error();
  auto bucket = Bucket::open(config, parsed->bucket, hooks,
                             credentials ? credentials : CredentialSource::of(config));
  if (!bucket) return std::move(bucket).error();
  auto envelope = Envelope::with_secret(config.encryption_secret);
  if (!envelope) return std::move(envelope).error();
  return Repository{*std::move(bucket), *std::move(envelope), std::move(parsed->prefix)};
}

std::string Repository::prefix_of_node(const std::string& name) const {
  return prefix + hex_escaped(name, name.starts_with('.') ? "-_" : "-_.", '!') + '/';
}

std::uint64_t FolderListing::time_of(const BackupId& id) const {
  const auto completed = completed_at.find(id);
  const bool is_ahead =
      completed != completed_at.end() && id.time_millis > completed->second + clock_skew_millis_max;
  return is_ahead ? completed->second : id.time_millis;
}

std::string Folder::url(const BackupId& id) const {
  return repository_->bucket.url(prefix_ + id.to_string());
}

StoredBackup Folder::describe(const Manifest& manifest) const {
  const Layer& own = manifest.layers.back();
  return {url(own.id), manifest.about, manifest.layers.size() > 1, own.bytes};
}

Result<FolderListing> Folder::list() const {
  const auto listing = repository_->bucket.list(prefix_);
  if (!listing) return listing.error();
  const auto id_in = [&](std::string_view key, std::string_view suffix) -> std::optional<BackupId> {
    key.remove_prefix(prefix_.size());
    if (!key.ends_with(suffix)) return std::nullopt;
    return BackupId::parse(key.substr(0, key.size() - suffix.size()));
  };
  FolderListing found;
  for (const auto& [key, object] : listing->objects) {
    const auto id = id_in(key, manifest_suffix);
    if (!id) continue;
    found.complete.insert(*id);
    found.completed_at[*id] = object.modified_millis.value_or(id->time_millis);
  }
  for (const std::string& folder : listing->folders) {
    if (const auto id = id_in(folder, "/")) {
      found.with_data.insert(*id);
    } else {
      found.subfolders.insert(folder);
    }
  }
  return found;
}

Result<std::string> Folder::read(const std::string& name, const BackupId& backup) const {
  Bucket& bucket = repository_->bucket;
  auto fetched = bucket.get(prefix_ + name);
  if (!fetched) return std::move(fetched).error();
  std::optional<std::string>& object = *fetched;
  if (!object) {
    const auto manifest = bucket.get(prefix_ + manifest_name(backup));
    if (manifest && !*manifest) {
      return make_error(ErrorCode::not_found,
                        "the backup does not exist; it may have expired (backup.keep_ms)",
                        url(backup));
    }
    return make_error(ErrorCode::corrupt, "the object is missing, so the backup is incomplete",
                      bucket.url(prefix_ + name));
  }
  if (auto opened = repository_->envelope.open(name, *object); !opened) {
    opened.error().where = bucket.url(prefix_ + name);
    return std::move(opened).error();
  }
  return *std::move(object);
}

Status Folder::write(const std::string& name, std::string& contents) const {
  repository_->envelope.seal(name, contents);
  return repository_->bucket.put(prefix_ + name, contents);
}

Result<Manifest> Folder::read_manifest(const BackupId& id) const {
  const auto text = read(manifest_name(id), id);
  if (!text) return text.error();
  auto manifest = Manifest::decode(*text);
  if (!manifest) manifest.error().where = url(id);
  return manifest;
}

Status Folder::write_manifest(const Manifest& manifest) const {
  std::string text = manifest.encode();
  return write(manifest_name(manifest.layers.back().id), text);
}

Status Folder::write_object(Layer& layer, std::string& contents) const {
  if (auto written = write(object_name(layer.id, layer.objects), contents); !written)
    return written;
  ++layer.objects;
  layer.bytes += contents.size();
  return {};
}

Result<bool> Folder::is_present(const Layer& layer) const {
  const auto listing = repository_->bucket.list(prefix_ + layer.id.to_string() + '/');
  if (!listing) return listing.error();
  std::uint64_t bytes = 0;
  for (std::uint64_t number = 0; number < layer.objects; ++number) {
    const auto found = listing->objects.find(prefix_ + object_name(layer.id, number));
    if (found == listing->objects.end()) return false;
    bytes += found->second.bytes;
  }
  return bytes == layer.bytes;
}

std::unique_ptr<PatchReader> Folder::read_patches(const Manifest& manifest) const {
  std::unique_ptr<PatchReader> reader;
  for (const Layer& layer : manifest.layers) {
    const auto get = [folder = *this, id = layer.id,
                      top = manifest.layers.back().id](std::uint64_t number) {
      return folder.read(object_name(id, number), top);
    };
    reader = std::make_unique<PatchReader>(layer.objects, get, std::move(reader));
  }
  return reader;
}

Status Folder::remove_manifest(const BackupId& id) const {
  return repository_->bucket.remove(prefix_ + manifest_name(id));
}

Status Folder::remove_data(const BackupId& id) const {
  const auto listing = repository_->bucket.list(prefix_ + id.to_string() + '/');
  if (!listing) return listing.error();
  for (const auto& [key, object] : listing->objects) {
    if (auto removed = repository_->bucket.remove(key); !removed) return removed;
  }
  return {};
}

}  // namespace rejoin::node::s3
