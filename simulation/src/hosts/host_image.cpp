// Copying a host's disk and configuration.
#include <algorithm>
#include <memory>
#include <utility>

#include "config/startup.h"
#include "hosts/host.h"
#include "storage/badge_file.h"
#include "timeline/streams.h"

namespace rejoin::simulation {

node::Badge Host::complete(const node::Badge& badge) {
  Random random = random_.fork(life_).fork(for_badges);
  return node::complete_badge(badge, true, [&] { return random.next(); });
}

void Host::forget_badge() { options_.core.badge = complete({}); }

void Host::mark_restored() {
  if (std::optional<node::Badge>& badge = options_.core.badge)
    badge->restore = node::Badge::Restore{.backup_millis = random_.fork(life_).next() >> 24};
}

Host::Image Host::image() const {
  const auto disk = std::make_shared<ModelDisk>(options_.disk, DiskLuck());
  disk->copy(*disk_);
  Image image{disk,
              {},
              options_.core.badge.value_or(node::Badge{}),
              last_time_on_disk_,
              times_.bounds(wall()),
              options_.core.clock_record};
  for (const auto& [name, space] : spaces_) image.on_disk[name] = space.on_disk;
  return image;
}

void Host::install(const Image& image) {
  disk_->copy(*image.disk);
  for (auto& [name, space] : spaces_) {
    const auto stored = image.on_disk.find(name);  // an application may have opened it later
    space.clock = space.on_disk = stored == image.on_disk.end() ? Clock() : stored->second;
    space.ever_on_disk.join(space.on_disk);
  }
  has_new_image_ = true;
  last_time_on_disk_ = image.last_time;
  times_.restart_from(image.last_time);
  times_.adopt(image.time_bounds);
  options_.core.badge = image.badge;
  options_.core.clock_record = image.clock_record;
}

void Host::copy_config(const Host& from) {
  own_options_ = options_;
  take_config(from.options_);
}

void Host::restore_config() {
  if (!own_options_) return;
  take_config(*own_options_);
  own_options_.reset();
}

// The node identity stays with the disk, and the clock with the machine.
void Host::take_config(HostOptions options) {
  options.core.badge = options_.core.badge;
  options.core.clock_record = options_.core.clock_record;
  options.drift_ppm = options_.drift_ppm;
  times_.note_config_change(wall());
  options_ = std::move(options);
  services_.network.unplug(index_);
}

}  // namespace rejoin::simulation
